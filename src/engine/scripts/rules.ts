import { currentRules, legacyRules, type Rules } from "../../lua/rules.ts";
import { broughtBy } from "../version.ts";

/** The rules under which an engine of this version compiles and executes scripts. */
export function rulesOf({ version }: { readonly version: number }): Rules {
  return version >= broughtBy.containment ? currentRules : legacyRules;
}
