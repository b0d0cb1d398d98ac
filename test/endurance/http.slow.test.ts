import { httpCases } from "./cases/http.ts";
import { testEndurance } from "./endure.ts";

testEndurance(httpCases);
