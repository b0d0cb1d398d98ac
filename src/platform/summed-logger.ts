import { limits } from "../base/limits.ts";
import type { Clock, Timer } from "./clock.ts";
import type { Logger } from "./logger.ts";

/**
 * How many times an identical line is logged before repetitions are only counted. Two covers cases such as a
 * member restarting twice.
 */
const loggedMax = 2;
/** Delay before the first summary of a repeated line (ten minutes), and between later ones (an hour). */
const firstSumMs = 600_000;
const laterSumMs = 3_600_000;
const overflowNotice =
  "there are too many different messages: some are left out, and --loglevel debug shows all";

/** Matches ":PORT" after a host, but not the groups of an IPv6 address. */
const ports = /:\d+(?![\w\]%]|:[\w:])/g;

/** Repetition state of one distinct log line. */
interface RepeatedLine {
  /** The text of the most recent occurrence. */
  text: string;
  logged: number;
  /** Number of repetitions that were not logged. */
  suppressed: number;
  timer: Timer;
}

/**
 * A logger wrapper that summarizes repetitions: a line is logged twice and then only counted. Lines that
 * differ only in port numbers count as equal, because every connection has a different port. At debug level,
 * all lines are logged.
 */
export class SummedLogger implements Logger {
  readonly #logger: Logger;
  readonly #clock: Clock;
  readonly #kinds = new Map<string, RepeatedLine>();
  /**
   * Whether the notice about suppressed lines has been logged. It is reset once the table of distinct lines
   * is half empty.
   */
  #hasLoggedOverflow = false;

  constructor(logger: Logger, clock: Clock) {
    this.#logger = logger;
    this.#clock = clock;
  }

  get isDebugging(): boolean {
    return this.#logger.isDebugging === true;
  }

  error(message: string): void {
    this.#log("error", message);
  }

  info(message: string): void {
    this.#log("info", message);
  }

  debug(message: string): void {
    this.#logger.debug(message);
  }

  /** Logs all pending summaries and cancels their timers. */
  close(): void {
    for (const [name, kind] of this.#kinds) {
      kind.timer.cancel();
      if (kind.suppressed > 0) this.#logger[levelOf(name)](`${kind.text} (${times(kind.suppressed)} more)`);
    }
    this.#kinds.clear();
  }

  #log(level: "error" | "info", text: string): void {
    const name = `${level} ${text.replace(ports, "")}`;
    const known = this.#kinds.get(name);
    if (known === undefined) this.#logNew(level, text, name);
    else if (known.logged < loggedMax) {
      known.logged++;
      this.#logger[level](text);
    } else {
      known.text = text;
      known.suppressed++;
      this.#logger.debug(text);
    }
  }

  #logNew(level: "error" | "info", text: string, name: string): void {
    if (this.#kinds.size >= limits.logKindsMax) {
      this.#logOverflow(level, text);
      return;
    }
    const timer = this.#clock.after(firstSumMs, () => this.#logSummary(name, firstSumMs));
    this.#kinds.set(name, { text, logged: 1, suppressed: 0, timer });
    this.#logger[level](text);
  }

  /**
   * Handles a new line when the table of distinct lines is full. Info lines are suppressed, because clients
   * can cause any number of distinct ones, for example through the IDs that they send. Errors originate in
   * the node itself and are always logged.
   */
  #logOverflow(level: "error" | "info", text: string): void {
    if (level === "error") this.#logger.error(text);
    else {
      this.#logger.debug(text);
      if (!this.#hasLoggedOverflow) this.#logger.info(overflowNotice);
      this.#hasLoggedOverflow = true;
    }
  }

  #logSummary(name: string, coveredMs: number): void {
    const kind = this.#kinds.get(name)!;
    if (kind.suppressed === 0) {
      this.#kinds.delete(name);
      if (this.#kinds.size < limits.logKindsMax / 2) this.#hasLoggedOverflow = false;
      return;
    }
    const covered = coveredMs === firstSumMs ? "ten minutes" : "hour";
    this.#logger[levelOf(name)](`${kind.text} (${times(kind.suppressed)} more in the last ${covered})`);
    kind.suppressed = 0;
    kind.timer = this.#clock.after(laterSumMs, () => this.#logSummary(name, laterSumMs));
  }
}

function levelOf(name: string): "error" | "info" {
  return name.startsWith("error") ? "error" : "info";
}

function times(count: number): string {
  return count === 1 ? "once" : `${count} times`;
}
