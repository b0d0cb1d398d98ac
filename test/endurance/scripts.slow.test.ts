import { scriptCases } from "./cases/scripts.ts";
import { testEndurance } from "./endure.ts";

testEndurance(scriptCases);
