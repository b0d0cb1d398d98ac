import { redisVersion } from "../../../engine/version.ts";
import type { Arguments } from "../../../protocol/arguments.ts";
import type { ClientContext, LocalHandler } from "../../context.ts";
import { notAnInteger } from "../parsing.ts";
import { modules, writeModules } from "./modules.ts";

/** LOLWUT and MODULE LIST, which programs use to identify the server. */
export const aboutHandlers: Readonly<Record<string, LocalHandler>> = {
  lolwut,
  "module|list": ({ out }) => writeModules(out, modules),
};

/** LOLWUT [VERSION version]: returns only the version, as Redis 7 does. */
function lolwut({ out }: ClientContext, args: Arguments): void {
  const isWrong = args.count > 2 && args.is(1, "version") && args.integer(2) === undefined;
  if (isWrong) out.error(notAnInteger);
  else out.verbatim("txt", `Redis ver. ${redisVersion}\n`);
}
