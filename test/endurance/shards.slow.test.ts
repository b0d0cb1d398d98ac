import { shardCases } from "./cases/members.ts";
import { testEndurance } from "./endure.ts";

testEndurance(shardCases);
