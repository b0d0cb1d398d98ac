import { restCases } from "./cases/http.ts";
import { testEndurance } from "./endure.ts";

testEndurance(restCases);
