import { testCatches } from "../catch-tests.ts";

testCatches(6);
