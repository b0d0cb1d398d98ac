import type { Session } from "./session.ts";

/**
 * A binary heap of sessions by deadline, then by ID. Each session stores its heap index, so that it can be
 * moved or removed without a search.
 */
export class SessionQueue {
  readonly #heap: Session[] = [];

  get first(): Session | undefined {
    return this.#heap[0];
  }

  add(session: Session): void {
    this.#heap.push(session);
    this.#siftUp(session, this.#heap.length - 1);
  }

  /** Restores the heap order after a session's deadline was extended. */
  postponed(session: Session): void {
    this.#siftDown(session, session.heapIndex);
  }

  remove(session: Session): void {
    const last = this.#heap.pop()!;
    if (last === session) return;
    const { heapIndex: position } = session;
    this.#siftUp(last, position);
    this.#siftDown(last, last.heapIndex);
  }

  clear(): void {
    this.#heap.length = 0;
  }

  /** Puts a session at this index or closer to the root. */
  #siftUp(session: Session, place: number): void {
    let at = place;
    while (at > 0) {
      const above = (at - 1) >> 1;
      if (!isBefore(session, this.#heap[above]!)) break;
      this.#put(this.#heap[above]!, at);
      at = above;
    }
    this.#put(session, at);
  }

  /** Puts a session at this index or closer to the leaves. */
  #siftDown(session: Session, place: number): void {
    const heap = this.#heap;
    let at = place;
    for (;;) {
      let below = 2 * at + 1;
      if (below >= heap.length) break;
      if (below + 1 < heap.length && isBefore(heap[below + 1]!, heap[below]!)) below++;
      if (!isBefore(heap[below]!, session)) break;
      this.#put(heap[below]!, at);
      at = below;
    }
    this.#put(session, at);
  }

  #put(session: Session, place: number): void {
    this.#heap[place] = session;
    session.heapIndex = place;
  }
}

function isBefore(a: Session, b: Session): boolean {
  return a.deadline === b.deadline ? a.id < b.id : a.deadline < b.deadline;
}
