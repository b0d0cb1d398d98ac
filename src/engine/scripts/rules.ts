import { currentRules, legacyRules, type Rules, sampledHashRules } from "../../lua/rules.ts";
import type { State } from "../state/state.ts";
import { introducedIn } from "../version.ts";

/**
 * Returns the Lua rules (limits and CPU costs) for compiling and running scripts. They depend on the engine
 * version, the cluster-wide number that selects the state machine's behaviour.
 */
export function rulesOf({ version }: { readonly version: number }): Rules {
  if (version >= introducedIn.accurateScriptCosts) return currentRules;
  return version >= introducedIn.containment ? sampledHashRules : legacyRules;
}

/** Returns the bytes of Lua values that a script may hold. */
export function scriptMemoryOf(state: Pick<State, "version" | "limits">): number {
  return state.version >= introducedIn.memoryBudgets
    ? state.limits.scriptMemoryBytesMax
    : rulesOf(state).memoryBytes;
}
