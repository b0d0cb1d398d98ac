import { currentRules, legacyRules, type Rules } from "../../lua/rules.ts";
import { broughtBy } from "../version.ts";

/**
 * Returns the Lua rules (limits and step costs) for compiling and running scripts under an engine version.
 */
export function rulesOf({ version }: { readonly version: number }): Rules {
  return version >= broughtBy.containment ? currentRules : legacyRules;
}
