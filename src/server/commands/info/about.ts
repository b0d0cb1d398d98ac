import type { Arguments } from "../../../protocol/arguments.ts";
import type { ClientContext, LocalHandler } from "../../context.ts";
import { redisVersion } from "../client/hello.ts";
import { integerAt, notAnInteger } from "../reading.ts";

/** What programs ask to learn which Redis this is: LOLWUT and MODULE LIST. */
export const aboutHandlers: Readonly<Record<string, LocalHandler>> = {
  lolwut,
  "module|list": ({ out }) => out.array(0),
};

/** LOLWUT [VERSION version]: says the version, as Redis 7 does without a drawing of its own. */
function lolwut({ out }: ClientContext, args: Arguments): void {
  const isWrong = args.count > 2 && args.is(1, "version") && integerAt(args, 2) === undefined;
  if (isWrong) out.error(notAnInteger);
  else out.verbatim("txt", `Redis ver. ${redisVersion}\n`);
}
