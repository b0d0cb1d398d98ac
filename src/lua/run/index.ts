/** The runtime of compiled scripts. All names exported here are in scope in the generated code. */
export { allocate, budget, spendExtra } from "../budget.ts";
export { exhausted, passed } from "../error.ts";
export { none, one } from "../kinds.ts";
export { closure, refundGarbage, Scope, touch } from "../memory.ts";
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
export { append, peek, read } from "./append.ts";
export { callable, copied, pushed, spread } from "./calls.ts";
export { run } from "./current.ts";
export { enter, invoke, onHeap, pending } from "./heap-frames.ts";
export { bound, Walk } from "./loops.ts";
export { arithmetic, concat, equal, length, less, lessOrEqual, modulo, negate } from "./operators.ts";
export { tailCall, tailCallOnHeap } from "./tail-calls.ts";
