import { connectionCases } from "./cases/connections.ts";
import { testEndurance } from "./endure.ts";

testEndurance(connectionCases);
