import { emitWarning } from "../api/events.ts";
import { isTransientError, KvClientError } from "../errors.ts";

type Listener = (error: KvClientError) => void;

/**
 * Tells the application that a consumer cannot proceed. An interruption lasts while any request is being retried.
 * Each interruption is reported once, and once more if an outage turns into a lack of space or the reverse.
 */
export class Interruptions {
  readonly #listener: Listener;
  readonly #hasListener: boolean;
  readonly #requests = new Set<object>();
  /** The values of `lacksSpace` that the current interruption has been reported for. */
  readonly #reported = new Set<boolean>();

  /** Without a listener, interruptions are process warnings. */
  constructor(group: string, listener: Listener | undefined) {
    this.#hasListener = listener !== undefined;
    this.#listener =
      listener ??
      ((error): void => {
        const awaited = lacksSpace(error) ? "for free space in the store" : "until the store is available";
        emitWarning(`a consumer of the group "${group}" waits ${awaited}: ${error.message}`);
      });
  }

  /**
   * Records that a request for entries has failed and will be retried. Throws if the listener does. An outage is not
   * worth a warning here, because every failover ends a blocked read.
   */
  reportFetch(request: object, error: KvClientError): void {
    if (this.#hasListener || lacksSpace(error)) this.#report(request, error);
  }

  /** Records that a request that stores the outcome of an entry will be retried. The listener cannot fail it. */
  reportOutcome(request: object, error: KvClientError): void {
    try {
      this.#report(request, error);
    } catch (thrown) {
      emitWarning(`onInterrupted threw: ${String(thrown)}`);
    }
  }

  #report(request: object, error: KvClientError): void {
    this.#requests.add(request);
    const kind = lacksSpace(error);
    if (this.#reported.has(kind)) return;
    this.#reported.add(kind);
    this.#listener(error);
  }

  /** Records that a request is not retried any more. */
  end(request: object): void {
    if (this.#requests.delete(request) && this.#requests.size === 0) this.#reported.clear();
  }
}

/** Whether a request has failed because the store is unavailable or full, so that it may succeed later. */
export function isRetryable(error: unknown): boolean {
  if (!(error instanceof KvClientError) || isFailedCommand(error)) return false;
  const code = codeOf(error);
  return isTransientError({ code }) || retryableCodes.has(code);
}

const retryableCodes: ReadonlySet<string> = new Set(
  "OOM MISCONF NOREPLICAS NOT_LEADER NOSESSION UNKNOWN_OUTCOME UNDER_REPLICATED REPLY_NOT_KEPT".split(" "),
);

/** Whether the store has refused a request because its memory or its disk is full. */
export function lacksSpace(error: KvClientError): boolean {
  // The client retries MISCONF until the timeout.
  const code = codeOf(error.code === "TIMEOUT" && error.cause instanceof KvClientError ? error.cause : error);
  return code === "OOM" || code === "MISCONF";
}

/** Whether a transaction was executed, and the server replied to one of its commands with an error. */
export function isFailedCommand(error: unknown): error is KvClientError {
  if (!(error instanceof KvClientError)) return false;
  return error.applied === "yes" && error.code !== "REPLY_NOT_KEPT" && error.cause !== undefined;
}

/** Returns the code of an error, or that of the reason for which a transaction was discarded. */
function codeOf({ code, message }: KvClientError): string {
  return /^EXECABORT Transaction discarded because of: (\w+)/.exec(message)?.[1] ?? code;
}
