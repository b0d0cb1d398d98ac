/** The entry point `kvorum/express-session` of the package: a store for express-session 1. */
import { callbackify } from "node:util";
import { type SessionData, Store } from "express-session";
import type { Keyspace } from "../client/api/keyspace.ts";
import { allOf, deleteAll, resultsOf, valuesAtOnce } from "./keys.ts";
import { checkOptions } from "./options.ts";
import { ttlOptionOf } from "./ttl.ts";

export interface KvorumSessionOptions {
  /**
   * A client, or a prefixed keyspace such as `client.prefix("session:")`. The rest of each key is the session
   * ID.
   */
  readonly keys: Keyspace;
  /**
   * The TTL in milliseconds for sessions whose cookie does not expire. Defaults to one day; 0 means no
   * expiry.
   */
  readonly ttl?: number;
  /** If true, a request that does not change its session does not extend the session's TTL. */
  readonly disableTouch?: boolean;
}

/** A session with its id, which is stored as the key. */
export type StoredSession = SessionData & { id: string };

type Done = (error?: unknown) => void;

const dayMs = 24 * 60 * 60 * 1000;

const takes = {
  keys: 'a KvClient, or a prefixed view such as client.prefix("session:")',
  ttl: "in milliseconds, for sessions whose cookie does not expire",
  disableTouch: "true: a request that does not change its session does not extend its TTL",
};

/**
 * A session store backed by a client or a prefixed keyspace:
 *
 *     const store = new KvorumStore({ keys: client.prefix("session:") });
 *     app.use(session({ store, secret, resave: false, saveUninitialized: false }));
 *
 * A session expires with its cookie. `touch` extends the TTL without writing the session's data, so a request
 * that changes nothing never overwrites another request's changes. Callbacks receive errors as
 * `KvClientError`.
 */
export class KvorumStore extends Store {
  readonly #keys: Keyspace;
  /** The TTL for sessions whose cookie does not expire. */
  readonly #ttlMs: number;
  readonly #disableTouch: boolean;

  constructor(options: KvorumSessionOptions) {
    super();
    checkOptions("KvorumStore", options, takes);
    const { keys, ttl, disableTouch = false } = options;
    this.#keys = keys;
    this.#ttlMs = ttlOptionOf(ttl ?? dayMs, 1).ttl ?? Number.POSITIVE_INFINITY;
    if (looksLikeSeconds(this.#ttlMs))
      process.emitWarning(
        `KvorumStore takes \`ttl\` in milliseconds: with ${ttl}, sessions end after ${this.#ttlMs / 1000} seconds`,
      );
    this.#disableTouch = disableTouch;
  }

  override get(sid: string, callback: (error: unknown, session?: SessionData | null) => void): void {
    toCallback(this.#get(sid), callback);
  }

  override set(sid: string, session: SessionData, callback?: Done): void {
    toCallback(this.#set(sid, session), callback && ((error) => callback(error)));
  }

  override touch(sid: string, session: SessionData, callback?: Done): void {
    toCallback(this.#touch(sid, session), callback && ((error) => callback(error)));
  }

  override destroy(sid: string, callback?: Done): void {
    toCallback(this.#keys.delete(sid), callback && ((error) => callback(error)));
  }

  override all(callback: (error: unknown, sessions?: StoredSession[] | null) => void): void {
    toCallback(this.#all(), callback);
  }

  override length(callback: (error: unknown, length?: number) => void): void {
    toCallback(this.#length(), callback);
  }

  override clear(callback?: Done): void {
    toCallback(deleteAll(this.#keys), callback && ((error) => callback(error)));
  }

  async #get(sid: string): Promise<SessionData | null> {
    const [text, msLeft] = await Promise.all([this.#keys.get(sid), this.#keys.ttl(sid)]);
    if (text === null) return null;
    const session: SessionData = JSON.parse(text);
    if (msLeft !== null) updateExpiry(session, Date.now() + msLeft);
    return session;
  }

  async #set(sid: string, session: SessionData): Promise<void> {
    const ms = this.#msLeft(session);
    if (ms > 0) await this.#keys.set(sid, JSON.stringify(session), ttlOptionOf(ms, 1));
    else await this.#keys.delete(sid);
  }

  async #touch(sid: string, session: SessionData): Promise<void> {
    if (this.#disableTouch) return;
    const ms = this.#msLeft(session);
    const { ttl } = ms > 0 ? ttlOptionOf(ms, 1) : { ttl: 0 };
    if (ttl === undefined) await this.#keys.persist(sid);
    else await this.#keys.expire(sid, ttl);
  }

  async #all(): Promise<StoredSession[]> {
    const ids = await allOf(this.#keys);
    const sessions = await resultsOf(ids, valuesAtOnce, (id) => this.#get(id));
    // A null session has expired since the scan found its ID.
    return sessions.flatMap((session, i) => (session === null ? [] : [{ ...session, id: ids[i]! }]));
  }

  async #length(): Promise<number> {
    return (await allOf(this.#keys)).length;
  }

  /** Returns the milliseconds until the session expires; 0 or less if it has already expired. */
  #msLeft(session: SessionData): number {
    const end = expiryOf(session);
    return Number.isNaN(end) ? this.#ttlMs : end - Date.now();
  }
}

/**
 * Whether a TTL in milliseconds was probably meant as seconds, as in connect-redis: it is a whole number of
 * hours if read as seconds, but not a whole number of minutes as milliseconds.
 */
function looksLikeSeconds(ttlMs: number): boolean {
  return ttlMs % 3_600 === 0 && ttlMs % 60_000 !== 0;
}

/** Returns the expiry time of a session's cookie in Unix milliseconds, or NaN if it does not expire. */
function expiryOf({ cookie }: SessionData): number {
  // `expires` is a string, not a Date, in a session that was loaded from a store.
  return cookie?.expires ? new Date(cookie.expires).getTime() : Number.NaN;
}

/** Expiry times that differ by less than this are treated as equal, to allow for network latency. */
const toleranceMs = 100;

/**
 * Updates the cookie of a loaded session to the session's actual expiry time. `touch` extends only the key's
 * TTL, not the stored cookie. Saving a session with the old time, which may have passed, would delete it.
 */
function updateExpiry(session: SessionData, end: number): void {
  const { cookie } = session;
  if (!cookie?.originalMaxAge || !Number.isFinite(end) || !(Math.abs(end - expiryOf(session)) > toleranceMs))
    return;
  Object.assign(cookie, { expires: new Date(end).toISOString() });
}

/**
 * Passes a promise's result to a Node.js-style callback. An error thrown by the callback does not become a promise
 * rejection. Unlike `process.nextTick`, `callbackify` is not affected by the fake timers of Jest.
 */
function toCallback<T>(
  promise: Promise<T>,
  callback: ((error: unknown, value?: T) => void) | undefined,
): void {
  callbackify(() => promise)(callback ?? (() => {}));
}
