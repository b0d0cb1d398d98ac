import { useState } from "preact/hooks";
import { cluster } from "../cluster/cluster.ts";
import { clock } from "../parts/format.ts";

const few = 8;

export function Events() {
  const [isLong, setLong] = useState(false);
  const { events } = cluster;
  const today = new Date().toDateString();
  return (
    <section>
      <h2>Events</h2>
      <ol class="events">
        {(isLong ? events : events.slice(0, few)).map(({ key, atMs, grade, text }) => (
          <li key={key} class={grade}>
            <time dateTime={new Date(atMs).toISOString()}>
              {new Date(atMs).toDateString() === today ? "" : `${new Date(atMs).toISOString().slice(5, 10)} `}
              {clock(atMs)}
            </time>
            <span>{text}</span>
          </li>
        ))}
      </ol>
      {events.length > few && (
        <button type="button" class="quiet" onClick={() => setLong(!isLong)}>
          {isLong ? "Show fewer" : `Show all ${events.length}`}
        </button>
      )}
    </section>
  );
}
