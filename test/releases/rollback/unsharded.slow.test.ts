import { testRollback } from "./rollback.ts";

testRollback(0);
