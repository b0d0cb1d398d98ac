import { setTimeout } from "node:timers/promises";
import { type Command, Option } from "commander";
import { parseAddress } from "../../base/address.ts";
import { KvorumError, UsageError } from "../../base/errors.ts";
import { nodeIdExpected, nodeIdPattern } from "../../base/node-id.ts";
import { clusterStatus, type MemberStatus } from "../../remote/cluster-status.ts";
import type { Target } from "../../remote/target.ts";
import { lagText } from "../cluster/lag-text.ts";
import { columns } from "../cluster/status-text.ts";
import { colorsFor, write } from "../print/output.ts";
import { type Progress, progressBar } from "../print/progress.ts";
import { addServerOptions, targetOf } from "../target.ts";
import { callLeader } from "./leader.ts";

type Options = Readonly<Record<string, unknown>>;

export function addMemberCommand(program: Command): void {
  const member = program
    .command("member")
    .addHelpText("after", "\nExample:\n  kvorum member list -c 127.0.0.1:6379");
  addServerOptions(member.command("list"))
    .description("List the members of the cluster")
    .option("--json", "print as JSON")
    .addHelpText("after", "\nExample:\n  kvorum member list")
    .action(list);
  addServerOptions(member.command("add <id> <host:port>"))
    .description("Announce a new member and its client address; then start it with --join")
    .option("--learner", "add a non-voting, asynchronous read replica")
    .addHelpText("after", addHelp)
    .action(add);
  addServerOptions(member.command("remove <id>"))
    .description("Remove a member permanently; a leader transfers leadership first")
    .addHelpText("after", removeHelp)
    .action(remove);
  addServerOptions(member.command("promote <id>"))
    .description("Make a learner a voter, once it has caught up")
    .addOption(new Option("--wait <SECONDS>", "how long to wait for it to catch up").default("60", "60"))
    .addHelpText("after", "\nExample:\n  kvorum member promote n4")
    .action(promote);
}

const addHelp = `
This step is optional: any node that knows the cluster secret can join. An announced member is shown in the member list immediately, and the first node that joins with its ID becomes that member.

Example:
  kvorum member add n4 127.0.0.1:6382
  kvorum start --id n4 --listen 127.0.0.1:6382 --join 127.0.0.1:6379`;

const removeHelp = `
Remove one member at a time. A removed node shuts down when it learns of its removal; you can also stop it at once. Its data directory cannot be reused in any cluster.

Example:
  kvorum member remove n3`;

export function addTransferCommand(program: Command): void {
  addServerOptions(program.command("transfer [id]"))
    .addHelpText(
      "after",
      "\nWithout an ID, the most up-to-date voter is chosen.\n\nExample:\n  kvorum transfer n2",
    )
    .action(transfer);
}

async function list(options: Options): Promise<void> {
  const { members, leader } = await clusterStatus(targetOf(options));
  if (options.json === true) {
    const shown = members.map(({ id, kind, address, isAwaited }) => ({ id, kind, address, isAwaited }));
    await write(process.stdout, `${JSON.stringify(shown)}\n`);
    return;
  }
  const rows = members.map((member) => [
    member.id,
    member.kind,
    member.address || "?",
    remark(member, leader),
  ]);
  const [title, ...lines] = columns([["MEMBER", "KIND", "CLIENTS", ""], ...rows]);
  const dim = colorsFor(process.stdout).dim(title!.trimEnd());
  await write(process.stdout, `${[dim, ...lines.map((line) => line.trimEnd())].join("\n")}\n`);
}

function remark({ id, isAwaited, problem }: MemberStatus, leader: string): string {
  if (id === leader) return "leader";
  if (isAwaited) return "announced, has not joined yet";
  return problem === undefined ? "" : "cannot be reached from here";
}

async function add(id: string, address: string, options: Options): Promise<void> {
  const target = targetOf(options);
  checkId(id);
  if (parseAddress(address) === undefined)
    throw new UsageError(`expected the member's client address as HOST:PORT, got ${JSON.stringify(address)}`);
  const isLearner = options.learner === true;
  await callLeader(target, ["KVORUM", "ADD", id, address, ...(isLearner ? ["LEARNER"] : [])]);
  const flag = isLearner ? "--replica-of" : "--join";
  const at = target.addresses[0]!;
  await say(
    `${id} is announced as a ${isLearner ? "learner" : "voter, once it has caught up"}\n` +
      `start it with: kvorum start --id ${id} --listen ${address} ${flag} ${at.host}:${at.port}`,
  );
}

async function remove(id: string, options: Options): Promise<void> {
  checkId(id);
  await callLeader(targetOf(options), ["KVORUM", "REMOVE", id]);
  await say(`${id} was removed; it shuts down when it learns of its removal`);
}

async function promote(id: string, options: Options): Promise<void> {
  checkId(id);
  const target = targetOf(options);
  const seconds = Number(options.wait);
  if (!/^\d+$/.test(String(options.wait)))
    throw new UsageError(`--wait: expected seconds, got ${JSON.stringify(options.wait)}`);
  const bar = await progressBar(`${id} is catching up`);
  const isOver = new AbortController();
  const shown = showLag(target, id, bar, isOver.signal);
  try {
    await callLeader(target, ["KVORUM", "PROMOTE", id], seconds * 1000);
  } catch (error) {
    const lag = error instanceof KvorumError ? await lagOf(target, id) : undefined;
    if (lag === undefined || lag.entries === 0) throw error;
    throw new KvorumError(
      "ERR",
      `${id} is not a voter yet: it lags by ${lagText(lag)}; try again, or with a longer --wait`,
    );
  } finally {
    isOver.abort();
    await shown;
    bar.stop();
  }
  await say(`${id} is a voter now`);
}

/** Updates the progress bar while a member catches up, until `isOver` aborts. */
async function showLag(target: Target, id: string, bar: Progress, isOver: AbortSignal): Promise<void> {
  if (process.stderr.isTTY !== true) return;
  let lagMax = 0;
  while (!isOver.aborted) {
    const lagEntries = (await lagOf(target, id))?.entries ?? 0;
    lagMax = Math.max(lagMax, lagEntries);
    if (lagMax > 0) bar.update(lagMax - lagEntries, lagMax);
    await setTimeout(pollIntervalMs, undefined, { signal: isOver }).catch(() => {});
  }
}

const pollIntervalMs = 200;

async function lagOf(target: Target, id: string): Promise<MemberStatus["lag"]> {
  const cluster = await clusterStatus(target).catch(() => undefined);
  return cluster?.members.find((member) => member.id === id)?.lag;
}

async function transfer(id: string | undefined, options: Options): Promise<void> {
  const target = targetOf(options);
  if (id !== undefined) checkId(id);
  await callLeader(target, ["KVORUM", "TRANSFER", ...(id === undefined ? [] : [id])]);
  const { leader } = await clusterStatus(target);
  await say(leader === "" ? "leadership was transferred" : `${leader} is the leader`);
}

function checkId(id: string): void {
  if (!nodeIdPattern.test(id))
    throw new UsageError(`the id of a member is ${nodeIdExpected}, got ${JSON.stringify(id)}`);
}

function say(text: string): Promise<void> {
  return write(process.stdout, `${text}\n`);
}
