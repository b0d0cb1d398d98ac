import { Session } from "node:inspector";
import type { Worker } from "node:worker_threads";

/** The timeout for a thread that does not even respond to the debugger. */
const timeoutMs = 5_000;
const callsShown = 12;

/** What the debugger reads from a paused thread. */
export interface Whereabouts {
  /** The call stack, innermost first. */
  readonly calls: readonly string[];
  /** The value of `expression` in the thread, or undefined if it cannot be serialized. */
  readonly value: unknown;
}

/**
 * Inspects a thread that is in an endless loop: pauses it with the debugger, reads its call stack, evaluates
 * `expression` in its global scope, and resumes it. Returns undefined if the thread is in native code and
 * does not respond.
 */
export async function whereIs(worker: Worker, expression: string): Promise<Whereabouts | undefined> {
  const session = new Session();
  session.connect();
  let timer: NodeJS.Timeout | undefined;
  try {
    return await Promise.race([
      ask(session, worker, expression),
      new Promise<undefined>((resolve) => {
        timer = setTimeout(resolve, timeoutMs, undefined);
      }),
    ]);
  } finally {
    clearTimeout(timer);
    session.disconnect();
  }
}

async function ask(session: Session, worker: Worker, expression: string): Promise<Whereabouts> {
  const thread = await ThreadSession.attach(session, worker);
  const scripts = new Map<string, string>();
  thread.on<Script>("Debugger.scriptParsed", ({ scriptId, url }) => {
    scripts.set(scriptId, url);
  });
  const paused = new Promise<Paused>((resolve) => thread.on("Debugger.paused", resolve));
  // This can outlast the timeout. A pause that is already queued by then would never be resumed.
  await thread.call("Debugger.enable");
  void thread.call("Debugger.pause");
  const { callFrames } = await paused;
  const { result } = await thread.call("Runtime.evaluate", { expression, returnByValue: true });
  // A paused thread could not be terminated.
  await thread.call("Debugger.resume");
  const calls = callFrames.map(({ functionName, location: { scriptId, lineNumber } }) => {
    const file = (scripts.get(scriptId) ?? "").replace(/^.*\/(?=(?:src|sim)\/)/, "");
    return `${functionName || "(anonymous)"} ${file}:${lineNumber + 1}`;
  });
  return { calls: calls.slice(0, callsShown), value: result?.value };
}

interface Script {
  readonly scriptId: string;
  readonly url: string;
}

interface Paused {
  readonly callFrames: readonly {
    readonly functionName: string;
    readonly location: { readonly scriptId: string; readonly lineNumber: number };
  }[];
}

/** An inspector session with one worker thread, tunnelled through the session with this process. */
class ThreadSession {
  readonly #session: Session;
  readonly #sessionId: string;
  readonly #listeners: Map<string, (params: never) => void> = new Map();
  readonly #calls: Map<number, (result: never) => void> = new Map();

  private constructor(session: Session, sessionId: string) {
    this.#session = session;
    this.#sessionId = sessionId;
    session.on("NodeWorker.receivedMessageFromWorker", ({ params }) => {
      if (params.sessionId === sessionId) this.#received(JSON.parse(params.message));
    });
  }

  static attach(session: Session, { threadId }: Worker): Promise<ThreadSession> {
    return new Promise((resolve) => {
      session.on("NodeWorker.attachedToWorker", ({ params: { sessionId, workerInfo } }) => {
        if (workerInfo.workerId === String(threadId)) resolve(new ThreadSession(session, sessionId));
      });
      session.post("NodeWorker.enable", { waitForDebuggerOnStart: false });
    });
  }

  on<T>(event: string, listener: (params: T) => void): void {
    this.#listeners.set(event, listener);
  }

  call(method: string, params: object = {}): Promise<{ result?: { value: unknown } }> {
    const id = this.#calls.size + 1;
    const message = JSON.stringify({ id, method, params });
    // A message sent from within the handler of a received message would be lost.
    setImmediate(() => {
      this.#session.post("NodeWorker.sendMessageToWorker", { sessionId: this.#sessionId, message });
    });
    return new Promise((resolve) => this.#calls.set(id, resolve));
  }

  #received({
    id,
    result,
    method,
    params,
  }: {
    id?: number;
    result: never;
    method: string;
    params: never;
  }): void {
    if (id === undefined) this.#listeners.get(method)?.(params);
    else this.#calls.get(id)?.(result);
  }
}
