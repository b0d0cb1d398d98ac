import type { IndexDefinition } from "../../../src/engine/indexes/definition.ts";
import { SearchIndex } from "../../../src/engine/indexes/search-index.ts";
import type { State } from "../../../src/engine/state/state.ts";
import { documentsOf, type StoredDocument } from "./documents.ts";

/** The state in which a query began. */
export interface Arrival {
  readonly revision: number;
  /** The estimate of cluster time, which may be ahead of the log. */
  readonly timeMs: number;
}

/** A copy of the state that a query must show. */
export interface ReadPoint {
  readonly revision: number;
  readonly index: IndexDefinition;
  readonly documents: readonly StoredDocument[];
  /** Whether expired keys or fields await their removal. */
  readonly hasExpired: boolean;
}

export function readPointOf(state: State, name: string, arrival: Arrival): ReadPoint {
  const { revision, now } = state;
  const index = state.indexes.find(name)!;
  let documents = documentsOf(state, index.schema);
  // What had expired when a query began stays expired for it. Writes while it waited may have an earlier time.
  if (arrival.timeMs > now)
    documents = [
      ...documentsOf(state, index.schema, arrival.timeMs).filter((each) => each.revision <= arrival.revision),
      ...documents.filter((each) => each.revision > arrival.revision),
    ];
  return { revision, index, documents, hasExpired: state.keyspaces[0]!.earliestDeadline <= now };
}

/** Follows one query through its slices, and copies the state in which it begins to read its index. */
export class QueryTrace {
  readPoint: ReadPoint | undefined;
  /** The number of times that the query has begun to read. */
  attempts = 0;
  readonly arrival: Arrival;
  readonly #state: State;
  readonly #name: string;

  constructor(state: State, name: string, timeMs: number = state.estimate) {
    this.arrival = { revision: state.revision, timeMs };
    this.#state = state;
    this.#name = name;
  }

  /** Runs the query's handler, or one of its slices. */
  during<Result>(run: () => Result): Result {
    const { attempts } = this;
    const { prototype } = SearchIndex;
    const { reader } = prototype;
    const trace = this;
    prototype.reader = function () {
      trace.attempts++;
      return reader.call(this);
    };
    try {
      return run();
    } finally {
      prototype.reader = reader;
      if (this.attempts > attempts) this.readPoint = readPointOf(this.#state, this.#name, this.arrival);
    }
  }
}
