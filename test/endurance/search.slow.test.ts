import { searchCases } from "./cases/search.ts";
import { testEndurance } from "./endure.ts";

testEndurance(searchCases);
