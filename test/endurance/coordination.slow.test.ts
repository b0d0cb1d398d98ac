import { coordinationCases } from "./cases/coordination.ts";
import { testEndurance } from "./endure.ts";

testEndurance(coordinationCases);
