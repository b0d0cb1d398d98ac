import { accessCases } from "./cases/access.ts";
import { testEndurance } from "./endure.ts";

testEndurance(accessCases);
