/** What compiled scripts use: all of these names are in their sight. */
export { budget } from "../budget.ts";
export { exhausted, passed } from "../error.ts";
export { many, none, one } from "../kinds.ts";
export { power } from "../numbers/power.ts";
export { Table } from "../table.ts";
export {
  field,
  filled,
  globalTable,
  index,
  padded,
  protectedGlobal,
  setIndex,
  unknownGlobal,
} from "./access.ts";
export { callable, copied } from "./calls.ts";
export { invoke, pausable } from "./coroutines.ts";
export { run } from "./current.ts";
export { bound, Walk } from "./loops.ts";
export { arithmetic, concat, equal, length, less, lessOrEqual, modulo, negate } from "./operators.ts";
export { tailCall, tailDepth } from "./tail-calls.ts";
