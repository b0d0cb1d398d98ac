/** The requests to one member. They are aborted together, so that none waits for a member that has stopped responding. */
class Link {
  /** The member's ID once it is known. */
  id: string | undefined;
  readonly #base: string;
  #abort = new AbortController();

  constructor(base: string) {
    this.#base = base;
  }

  /** The member's name in error messages. */
  get name(): string {
    return this.id === undefined
      ? `The member at ${new URL(this.#base, location.href).host}`
      : `Member ${this.id}`;
  }

  /** Returns a signal that aborts with `signal`, or at the next call of `abortPending`. */
  or(signal: AbortSignal): AbortSignal {
    return AbortSignal.any([this.#abort.signal, signal]);
  }

  /** Aborts the requests that are pending now. */
  abortPending(): void {
    this.#abort.abort(new DOMException("the member is silent", "TimeoutError"));
    this.#abort = new AbortController();
  }
}

const links = new Map<string, Link>();

/** `base` is "" for the member that served the dashboard, otherwise a URL such as "http://127.0.0.1:8380/". */
export function linkTo(base: string): Link {
  if (!links.has(base)) links.set(base, new Link(base));
  return links.get(base)!;
}
