import * as fc from "fast-check";
import { firstSeed } from "./seed.ts";

// Tests import fast-check through this module, because its default seed depends on the time.
fc.configureGlobal({ seed: firstSeed });

export { fc };
