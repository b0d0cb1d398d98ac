import type { Clock } from "../../platform/clock.ts";
import type { Logger } from "../../platform/logger.ts";
import type { Arguments } from "../../protocol/arguments.ts";
import { commandNamed } from "../../protocol/commands/table.ts";
import { endsWithSetOption } from "../../protocol/protocol-detector.ts";
import type { TextVerb } from "../../protocol/text.ts";
import type { Settings } from "../../settings/settings.ts";

interface Parts {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly settings: Pick<Settings, "inlineProtocol">;
}

const intervalMs = 60_000;

/** Warns when a client of the text protocol seems to expect Redis' inline commands. It never logs their arguments. */
export class InlineWarning {
  readonly #parts: Parts;
  /** The monotonic time at which each symptom was last logged. */
  readonly #loggedMs = new Map<string, number>();

  constructor(parts: Parts) {
    this.#parts = parts;
  }

  /** Examines a valid line. People at a terminal end their lines with LF, and health checks for Redis with CRLF. */
  checkCommand(client: string, verb: TextVerb, args: Arguments, endsWithCrlf: boolean): void {
    if (verb === "AUTH" && endsWithCrlf) this.#warn(client, "AUTH replies OK instead of +OK");
    if (verb === "SET" && endsWithSetOption(args.bytes, args.start[2]!, args.end[2]!))
      this.#warn(client, "SET stores its options as part of the value");
  }

  /** Examines the error for an invalid line. */
  checkError(client: string, error: string): void {
    const name = /^unknown command '(\w+)'/.exec(error)?.[1] ?? "";
    if (commandNamed(name.toLowerCase())) this.#warn(client, "most commands of Redis are unknown");
  }

  #warn(client: string, symptom: string): void {
    const { clock, logger, settings } = this.#parts;
    const nowMs = clock.monotonicMs();
    const lastMs = this.#loggedMs.get(symptom) ?? Number.NEGATIVE_INFINITY;
    if (settings.inlineProtocol === "text" || nowMs - lastMs < intervalMs) return;
    this.#loggedMs.set(symptom, nowMs);
    logger.error(
      `client ${client} seems to send inline commands of Redis, but gets the text protocol, in which ${symptom}; if so, start the node with --inline-protocol redis`,
    );
  }
}
