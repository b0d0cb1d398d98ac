import { dataCases } from "./cases/data.ts";
import { testEndurance } from "./endure.ts";

testEndurance(dataCases);
