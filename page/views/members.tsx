import { useState } from "preact/hooks";
import type { ClusterFacts, Overview } from "../../src/http/api.ts";
import { call, Failure } from "../cluster/ask.ts";
import { cluster, type Known } from "../cluster/cluster.ts";
import { isThere, type Quorums } from "../cluster/verdict.ts";
import { Dialog } from "../parts/dialog.tsx";
import { bytes, count, duration, number } from "../parts/words.ts";
import { colors } from "./overview.tsx";

interface MembersProps {
  readonly members: readonly Known[];
  readonly facts: ClusterFacts;
  readonly quorums: Quorums;
}

type Change =
  | { readonly what: "lead" | "promote" | "remove"; readonly id: string }
  | { readonly what: "add" };

/** Who leads, and how far each member is, with what an operator may change. */
export function Members({ members, facts, quorums }: MembersProps) {
  const [change, setChange] = useState<Change>();
  const close = (): void => setChange(undefined);
  return (
    <section>
      <div class="title">
        <h2>Members</h2>
        {facts.isDurable && (
          <button type="button" onClick={() => setChange({ what: "add" })}>
            Add a member
          </button>
        )}
      </div>
      <ul class="members">
        {members.map((member, place) => (
          <Member key={member.id} {...{ member, facts, place, choose: setChange }} />
        ))}
      </ul>
      {change?.what === "add" && <Add facts={facts} close={close} />}
      {change?.what === "lead" && <HandOver id={change.id} facts={facts} close={close} />}
      {change?.what === "promote" && <Promote id={change.id} quorums={quorums} close={close} />}
      {change?.what === "remove" && <Remove id={change.id} {...{ members, facts, quorums, close }} />}
    </section>
  );
}

interface MemberProps {
  readonly member: Known;
  readonly facts: ClusterFacts;
  readonly place: number;
  readonly choose: (change: Change) => void;
}

function Member({ member, facts, place, choose }: MemberProps) {
  const { id, overview, facts: about } = member;
  const leads = id === facts.leader;
  const isVoter = about?.isVoter !== false;
  const isUp = isThere(member, facts.leader);
  const figures = overview?.figures;
  return (
    <li class={`member ${leads ? "leads" : ""} ${isUp ? "" : "away"}`}>
      <header>
        <i class="mark" style={{ background: `var(--member-${place % colors})` }} />
        <h3>{id}</h3>
        <span class="role">{roleText(member, leads, isUp, facts.leader !== undefined)}</span>
      </header>
      <dl>
        <dt>How far</dt>
        <dd>{progressText(member, facts)}</dd>
        <dt>Clients</dt>
        <dd>
          {about?.client ?? "address not known"}
          {figures && `, ${count(figures.clients, "connected", "connected")}`}
        </dd>
        {figures && (
          <>
            <dt>Data</dt>
            <dd>{dataText(overview!, facts)}</dd>
            <dt>Memory</dt>
            <dd>
              {bytes(figures.usedBytes)}
              {figures.usedBytesMax > 0 && ` of ${bytes(figures.usedBytesMax)}`}
            </dd>
            <dt>Disk</dt>
            <dd>{diskText(figures.disk, figures.logBytes)}</dd>
          </>
        )}
      </dl>
      {isUp && figures === undefined && (
        <p class="remark">This browser does not reach its page, so its figures are missing. Try to reload.</p>
      )}
      {facts.isDurable && facts.members.length > 1 && (
        <div class="buttons">
          {isVoter && !leads && isUp && (
            <button type="button" onClick={() => choose({ what: "lead", id })}>
              Let it lead
            </button>
          )}
          {!isVoter && isUp && (
            <button type="button" onClick={() => choose({ what: "promote", id })}>
              Let it vote
            </button>
          )}
          <button type="button" class="quiet" onClick={() => choose({ what: "remove", id })}>
            Remove
          </button>
        </div>
      )}
    </li>
  );
}

function roleText({ facts, overview }: Known, leads: boolean, isUp: boolean, hasLeader: boolean): string {
  if (facts?.isAwaited) return "awaited";
  if (!isUp) return "does not answer";
  if (leads) return "leads";
  if (facts?.link === "loading") return "gets a snapshot";
  if (overview?.role === "loading") return "loads its data";
  if (!hasLeader) return "waits for a leader";
  return facts?.isVoter === false ? "follows, without a vote" : "follows";
}

function progressText({ id, facts, overview }: Known, { leader }: ClusterFacts): string {
  const entry = overview && `entry ${number(overview.figures.appliedIndex)}`;
  if (id === leader) return entry ?? "the whole log";
  const { lagEntries, lagBytes = 0, lagMs = 0 } = facts ?? {};
  if (lagEntries === undefined) return entry ?? "not known";
  if (facts?.link === "lost" && lagEntries === 0) return "not known";
  // With writes under way, somebody always lacks the last ones.
  if (lagEntries === 0 || lagMs < noticedMs) return `${entry ?? "the whole log"}, up to date`;
  return `${count(lagEntries, "entry", "entries")} behind (${bytes(lagBytes)}, ${duration(lagMs)})`;
}

const noticedMs = 250;

/** A member that is loading, or that restarted during an outage, has not applied all of its data: its key count would mislead. */
function dataText({ figures, role, trouble }: Overview, { leader }: ClusterFacts): string {
  if (role === "loading" || trouble.startsWith("LOADING")) return "loading";
  if (leader === undefined) return "unknown until a leader is elected";
  return `${count(figures.keys, "key")}, ${bytes(figures.dataBytes)}`;
}

function diskText(disk: string, logBytes: number): string {
  if (disk === "none") return "none: all is in memory";
  return disk === "ok" ? `works, log of ${bytes(logBytes)}` : `has failed (${disk})`;
}

/** Only the leader changes members. Right after an election this page may still ask the one before: then it says where to ask. */
async function atLeader(...words: readonly string[]): Promise<void> {
  const leader = cluster.members.find(({ id }) => id === cluster.facts?.leader);
  if (leader === undefined) throw new Failure("there is no leader now: try again");
  if (leader.overview === undefined || leader.base === undefined)
    throw new Failure(
      `this browser does not reach ${leader.id}, which leads: open the page there, or use kvorum ${words[1]!.toLowerCase()}`,
    );
  await call(leader.base, 0, ...words);
}

interface ChangeProps {
  readonly id: string;
  readonly close: () => void;
}

function HandOver({ id, facts, close }: ChangeProps & { readonly facts: ClusterFacts }) {
  return (
    <Dialog
      title={`Let ${id} lead?`}
      action="Hand over"
      close={close}
      act={() => atLeader("KVORUM", "TRANSFER", id)}
    >
      <p>
        {facts.leader} hands over once {id} has the whole log. Clients wait for some milliseconds, and lose
        nothing.
      </p>
    </Dialog>
  );
}

function Promote({ id, quorums, close }: ChangeProps & { readonly quorums: Quorums }) {
  const voters = quorums.voters + 1;
  const majority = Math.floor(voters / 2) + 1;
  return (
    <Dialog
      title={`Let ${id} vote?`}
      action="Let it vote"
      close={close}
      act={() => atLeader("KVORUM", "PROMOTE", id)}
    >
      <p>
        Then there are {voters} voters, and a write waits for {majority} disks.
        {voters % 2 === 0 &&
          " An even number bears no more failures than one voter less: better add another one, too."}
      </p>
    </Dialog>
  );
}

function Remove({ id, members, facts, quorums, close }: ChangeProps & MembersProps) {
  const [typed, setTyped] = useState("");
  const member = members.find((one) => one.id === id);
  const isVoter = member?.facts?.isVoter !== false;
  const voters = quorums.voters - (isVoter ? 1 : 0);
  const alive = quorums.alive - (isVoter && member !== undefined && isThere(member, facts.leader) ? 1 : 0);
  const majority = Math.floor(voters / 2) + 1;
  const stops = isVoter && alive < majority;
  return (
    <Dialog
      {...{ title: `Remove ${id}?`, action: "Remove", isDangerous: true, close }}
      isBlocked={typed !== id || stops}
      act={async () => {
        if (id === facts.leader) await atLeader("KVORUM", "TRANSFER");
        await removeOnceLed(id);
      }}
    >
      {stops ? (
        <p class="failure">
          Not now: {voters} voters would remain, and only {alive} of them answer. Nobody could write any more.
          Start the others first.
        </p>
      ) : (
        <>
          <p>
            {isVoter
              ? `Then there are ${voters} voters, of which ${voters - majority === 0 ? "none" : voters - majority} may fail.`
              : "It has no vote, so nothing changes for the others."}{" "}
            {id === facts.leader && "It hands over the lead first. "}
            It stops by itself, and no cluster can use its data directory any more.
          </p>
          <label>
            Type {id} to confirm
            <input
              value={typed}
              onInput={(event) => setTyped(event.currentTarget.value)}
              autocomplete="off"
            />
          </label>
        </>
      )}
    </Dialog>
  );
}

/** Removes a member that may have led until now: this page hears of the next leader within a moment. */
async function removeOnceLed(id: string): Promise<void> {
  for (let tries = 0; cluster.facts?.leader === id && tries < 50; tries++)
    await new Promise((resolve) => setTimeout(resolve, 100));
  await atLeader("KVORUM", "REMOVE", id);
}

function Add({ facts, close }: { readonly facts: ClusterFacts; readonly close: () => void }) {
  const [id, setId] = useState(nextId(facts));
  const [address, setAddress] = useState("");
  const [votes, setVotes] = useState(true);
  const at = facts.members.find((one) => one.id === facts.leader)?.client ?? "HOST:PORT";
  const flag = votes ? "--join" : "--replica-of";
  return (
    <Dialog
      {...{ title: "Add a member", action: "Keep a place for it", close }}
      act={() => atLeader("KVORUM", "ADD", id, address, ...(votes ? [] : ["LEARNER"]))}
    >
      <label>
        Its name
        <input value={id} onInput={(event) => setId(event.currentTarget.value)} required autocomplete="off" />
      </label>
      <label>
        Where its clients will connect
        <input
          value={address}
          onInput={(event) => setAddress(event.currentTarget.value)}
          {...{ placeholder: "HOST:PORT", required: true, pattern: ".+:\\d+", autocomplete: "off" }}
        />
      </label>
      <label class="choice">
        <input type="checkbox" checked={votes} onChange={(event) => setVotes(event.currentTarget.checked)} />
        It votes, once it has caught up
      </label>
      <p>Then start it on its machine:</p>
      <pre>
        kvorum start --id {id || "ID"} --listen {address || "HOST:PORT"} {flag} {at}
      </pre>
    </Dialog>
  );
}

/** "n4" where n1 to n3 are there. */
function nextId({ members }: ClusterFacts): string {
  const numbers = members.map(({ id }) => Number(/^n(\d+)$/.exec(id)?.[1] ?? 0));
  return `n${Math.max(0, ...numbers) + 1}`;
}
