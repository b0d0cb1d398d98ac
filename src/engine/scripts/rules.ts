import {
  currentRules,
  legacyRules,
  quadraticAppendRules,
  type Rules,
  sampledHashRules,
} from "../../lua/rules.ts";
import type { State } from "../state/state.ts";

/**
 * Returns the Lua rules (limits and CPU costs) for compiling and running scripts. They depend on the engine
 * version, the cluster-wide number that selects the state machine's behaviour.
 */
export function rulesOf({ rules }: Pick<State, "rules">): Rules {
  if (rules.linearAppends) return currentRules;
  if (rules.accurateScriptCosts) return quadraticAppendRules;
  return rules.boundedScripts ? sampledHashRules : legacyRules;
}

/** Returns the bytes of Lua values that a script may hold. */
export function scriptMemoryOf(state: Pick<State, "rules" | "limits">): number {
  return state.rules.memoryBudgets ? state.limits.scriptMemoryBytesMax : rulesOf(state).memoryBytes;
}
