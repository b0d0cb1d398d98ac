import type { EngineCommands } from "../../executor/engine-command.ts";
import { jsonArrayCommands } from "./arrays.ts";
import { jsonGetCommands } from "./get.ts";
import { jsonInspectCommands } from "./inspect.ts";
import { jsonRemoveCommands } from "./remove.ts";
import { jsonScalarCommands } from "./scalars.ts";
import { jsonSetCommands } from "./set.ts";

export const jsonCommands: EngineCommands = {
  ...jsonGetCommands,
  ...jsonInspectCommands,
  ...jsonSetCommands,
  ...jsonScalarCommands,
  ...jsonArrayCommands,
  ...jsonRemoveCommands,
};
