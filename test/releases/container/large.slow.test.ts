import { testLargePrograms } from "./container.ts";
import { largePrograms } from "./large-programs.ts";

testLargePrograms(largePrograms);
