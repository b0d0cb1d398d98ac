import { memberCases } from "./cases/members.ts";
import { testEndurance } from "./endure.ts";

testEndurance(memberCases);
