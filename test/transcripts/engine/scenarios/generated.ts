import { everything, randomCommand } from "../../../differential/generator.ts";
import {
  claimCommands,
  countCommands,
  counterCommands,
  stringCommands,
} from "../../../differential/recent-commands.ts";
import { deletionCommands, fieldCommands } from "../../../differential/redis-8-commands.ts";
import { Words } from "../../../differential/words.ts";
import { Chance } from "../../../support/chance.ts";
import { formatWord } from "../syntax.ts";
import type { Scenario } from "./scenario.ts";

const makers = [
  everything,
  stringCommands,
  counterCommands,
  countCommands,
  claimCommands,
  fieldCommands,
  deletionCommands,
].flat();

/** Longer actions are dropped, to keep the transcripts small. */
const actionLengthMax = 200;

/** Later actions delete the results of earlier ones, so the state is recorded at intervals. */
const actionsPerState = 20;

/** Every kind of command that the differential tests generate, once in each mode. */
export const generatedScenarios: readonly Scenario[] = ["alone", "multi", "script"].map((mode, seed) => {
  const words = new Words(new Chance(seed + 1));
  const actions = makers
    .map((maker) => [mode, ...randomCommand(words, [maker]).args.map(formatWord)].join(" "))
    .filter((action) => action.length <= actionLengthMax)
    .flatMap((action, i) => ((i + 1) % actionsPerState === 0 ? [action, "state"] : [action]));
  return {
    title: `random commands: ${mode}`,
    versions: mode === "script" ? 7 : 1,
    isGenerated: true,
    actions,
  };
});
