// The Lua scripts that inspect and change a queue from outside its workers. ../coordination/group-scripts.ts describes
// the state. The dashboard executes them too, so this file must not depend on Node.js.

import { bundleScore } from "./bundles.ts";

/** Functions for the entries of a queue, for all scripts of jobs. */
export const entryFunctions = `
local time = redis.call('TIME')
local now = time[1] * 1000 + math.floor(time[2] / 1000)
local function field(entry, name)
  local fields = entry[2]
  for i = 1, #fields, 2 do if fields[i] == name then return fields[i + 1] end end
end
local function timeOf(id) return tonumber(string.match(id, '^%d+')) end
local function dueTimeOf(entry)
  local delay = string.match(field(entry, 'delay') or '', '^%d+$')
  return delay and timeOf(entry[1]) + delay
end
local function costOf(entry) return 1 + math.floor(#(field(entry, 'payload') or '') / 4096) end`;

/**
 * Adds `groupsOf`, `entryOf`, `isAfter` and `scan` to `entryFunctions`. `scan` visits the entries after the ID `after` until it has
 * spent `budget`, and returns the ID after which to continue, or '' at the end. Its pages grow, because entries may be large.
 */
export const queueFunctions: string = `${entryFunctions}
local function groupsOf(stream)
  local groups = redis.pcall('XINFO', 'GROUPS', stream)
  if groups.err and not string.find(groups.err, 'no such key') then error(groups) end
  for _, group in ipairs(groups) do group.name, group.lastId = group[2], group[8] end
  return groups
end
local function entryOf(stream, id) return string.match(id, '^%d+%-%d+$') and redis.call('XRANGE', stream, id, id)[1] end
local function isAfter(id, other)
  if timeOf(id) ~= timeOf(other) then return timeOf(id) > timeOf(other) end
  return tonumber(string.match(id, '%d+$')) > tonumber(string.match(other, '%d+$'))
end
local function scan(stream, after, last, budget, visit)
  local count = 1
  while after ~= '' and budget > 0 do
    local page = redis.pcall('XRANGE', stream, '(' .. after, last, 'COUNT', count)
    if page.err then
      if count == 1 then error(page) end
      return after
    end
    for _, entry in ipairs(page) do
      visit(entry)
      budget = budget - costOf(entry)
    end
    after, count = #page == count and page[count][1] or '', math.min(2 * count, 32)
  end
  return after
end`;

/** The states of a job that its group has not finished. */
export type JobState = "waiting" | "delayed" | "running";

/**
 * Adds `stateOf`, the definition of a job's state in a group, to `queueFunctions`. It takes the job's entry, its row of
 * XPENDING, and its score in the schedule, as far as they exist. It returns the `JobState`, the time at which the job is due
 * or its claim was last renewed, and the attempts that have begun. A deleted job that is not in the schedule has no state.
 */
export const stateFunctions: string = `${queueFunctions}
local function isWorker(owner) return string.sub(owner, 1, 7) ~= 'kvorum:' end
local function stateOf(entry, pending, score)
  local due, attempts = entry and dueTimeOf(entry), pending and pending[4] or 0
  if not pending then due = due or math.min(timeOf(entry[1]), now)
  else
    local owner, assignedAt = pending[2], now - pending[3]
    if isWorker(owner) then return 'running', assignedAt, attempts end
    if owner ~= 'kvorum:delayed' then due = assignedAt
    elseif score then due = tonumber(score)
    -- A job in a bundle has a delivery, but was assigned before it was due.
    elseif due and assignedAt < due then attempts = 0 end
  end
  return due and (due > now and 'delayed' or 'waiting'), due, attempts
end
local function hasDueBundle(schedule) return redis.call('ZCOUNT', schedule, ${bundleScore}, ${bundleScore} + now) > 0 end`;

/**
 * Counts a part of a group's jobs. The keys are the stream, the group's schedule and the dead-letter stream. The
 * arguments are the group, and after the first call the three cursors that the previous one has returned.
 *
 * The schedule tells how many delayed jobs are due, unless some of them are in a bundle (bundles.ts). `scanDelayed` then
 * examines each one, before the cursor of the new jobs leaves the last ID that the group has received.
 */
export const countSource: string = `${stateFunctions}
local stream, schedule, deadLetters = KEYS[1], KEYS[2], KEYS[3]
local group, newCursor, deadCursor, delayedCursor = ARGV[1], ARGV[2] or '0-0', ARGV[3] or '0-0', ARGV[4] or ''
local counts, dead, waitingSince = { waiting = 0, delayed = 0, running = 0 }, 0, now
local function add(count, state, due)
  if state then counts[state] = counts[state] + count end
  if state == 'waiting' then waitingSince = math.min(waitingSince, due) end
end
local function countDelayed(count)
  local due = math.min(redis.call('ZCOUNT', schedule, '-inf', now), count)
  add(count - due, 'delayed')
  if due > 0 then add(due, 'waiting', tonumber(redis.call('ZRANGE', schedule, 0, 0, 'WITHSCORES')[2])) end
end
local function scanDelayed(after)
  local budget = 1000
  for _, pending in ipairs(redis.call('XPENDING', stream, group, '(' .. after, newCursor, budget, 'kvorum:delayed')) do
    local score = redis.call('ZSCORE', schedule, pending[1])
    local entry = not score and entryOf(stream, pending[1])
    add(1, stateOf(entry, pending, score))
    budget = budget - (entry and costOf(entry) or 1)
    if budget <= 0 then return pending[1] end
  end
  return ''
end
local function countPending(owner, count)
  if isWorker(owner) then add(count, 'running')
  elseif owner ~= 'kvorum:delayed' then add(count, stateOf(nil, redis.call('XPENDING', stream, group, '-', '+', 1, owner)[1]))
  elseif hasDueBundle(schedule) then delayedCursor = '0-0'
  else countDelayed(count) end
end
for _, each in ipairs(ARGV[2] and {} or groupsOf(stream)) do
  if each.name == group then
    newCursor = each.lastId
    for _, owner in ipairs(redis.call('XPENDING', stream, group)[4] or {}) do countPending(owner[1], tonumber(owner[2])) end
  end
end
if delayedCursor ~= '' then delayedCursor = scanDelayed(delayedCursor) end
if delayedCursor == '' then newCursor = scan(stream, newCursor, '+', 1000, function(entry) add(1, stateOf(entry)) end) end
deadCursor = scan(deadLetters, deadCursor, '+', 1000, function(entry)
  if field(entry, 'group') == group then dead = dead + 1 end
end)
return { counts.waiting, counts.delayed, counts.running, dead, now - waitingSince, newCursor, deadCursor, delayedCursor }`;

/** The jobs of one consumer group, by state. */
export interface JobCounts {
  /** Jobs that can start now. */
  readonly waiting: number;
  /** Jobs whose delay, or whose backoff before a retry, has not passed. */
  readonly delayed: number;
  /** Jobs that a worker has claimed. Those of a dead worker count until they are taken over. */
  readonly running: number;
  /** The dead letters of the group. */
  readonly dead: number;
}

export interface Census {
  readonly counts: JobCounts;
  /** For how many milliseconds the oldest waiting job has been due. */
  readonly oldestMs: number;
  /** Whether new jobs, or dead letters, were left uncounted. */
  readonly hasMoreJobs: boolean;
  readonly hasMoreDead: boolean;
}

/** Adds up the results of `countSource`. `execute` calls it with the given cursors, at most `callsMax` times. */
export async function countJobs(
  execute: (cursors: readonly string[]) => Promise<unknown>,
  callsMax: number = Number.POSITIVE_INFINITY,
): Promise<Census> {
  type Part = readonly [number, number, number, number, ageMs: number, ...cursors: string[]];
  const counts = { waiting: 0, delayed: 0, running: 0, dead: 0 };
  let [oldestMs, cursors] = [0, [] as readonly string[]];
  for (let call = 0; call < callsMax && (call === 0 || cursors.some(Boolean)); call++) {
    const [waiting, delayed, running, dead, ageMs, ...next] = (await execute(cursors)) as Part;
    counts.waiting += waiting;
    counts.delayed += delayed;
    counts.running += running;
    counts.dead += dead;
    oldestMs = Math.max(oldestMs, ageMs);
    cursors = next;
  }
  return { counts, oldestMs, hasMoreJobs: cursors[0] !== "", hasMoreDead: cursors[1] !== "" };
}

/**
 * Deletes the job ARGV[1] if no group has started it, and returns 1 if it has. The keys are the stream and the
 * dead-letter stream. Only the script knows the groups, so it derives the names of their schedules from that of the
 * dead-letter stream. If the queue's name has stray braces, that can fail, and workers remove the ID when it is due.
 */
export const cancelSource: string = `${stateFunctions}
local stream, id = KEYS[1], ARGV[1]
local entry = entryOf(stream, id)
if not entry then return 0 end
local groups = groupsOf(stream)
-- A worker may hold a job that is not due, but only to move it to the schedule.
for _, group in ipairs(stateOf(entry) == 'waiting' and groups or {}) do
  local pending = redis.call('XPENDING', stream, group.name, id, id, 1)[1]
  local _, _, attempts = stateOf(entry, pending)
  local isFinished = not pending and not isAfter(id, group.lastId)
  if isFinished or attempts > 0 or (pending and pending[2] == 'kvorum:refused') then return 0 end
end
redis.call('XDELEX', stream, 'DELREF', 'IDS', 1, id)
for _, group in ipairs(groups) do
  local role = string.gsub(group.name, '[{}%%]', function(char) return string.format('%%%02X', string.byte(char)) end)
  redis.pcall('ZREM', stream .. ':delayed:' .. role .. string.sub(KEYS[2], #stream + #':dead' + 1), id)
end
return 1`;

/**
 * Defines `assertAllowed`, which fails with NOPERM if the user may not execute a command. A script that fails is not
 * rolled back, so it checks its later writes before the first one. The denied command is sent, so that ACL LOG has it.
 */
export const permissionFunction: string = `
local function assertAllowed(...)
  if redis.acl_check_cmd(...) then return end
  error({ err = (string.gsub(redis.pcall(...).err, '^ERR ACL failure in script:', 'NOPERM')) })
end`;

/** The error of the dead letter of an entry that is not a job. */
export const invalidPayload = "the entry has no payload field with valid JSON; add jobs with jobs(key).add";

/**
 * Returns the job of the dead letter ARGV[1] to its group, and returns 1 if there is such a letter. The keys are the
 * stream and the dead-letter stream. The job gets its original ID, which the other groups have already passed, so no
 * worker needs to know about retries. It only moves data, so it works in a full store.
 *
 * If the letter cannot be retried, the reason is an error, or a string if ARGV[2] is given.
 */
export const retrySource: string = `#!lua flags=allow-oom${queueFunctions}${permissionFunction}
local stream, deadLetters = KEYS[1], KEYS[2]
local function refuse(code, reason) return ARGV[2] and reason or redis.error_reply(code .. ' ' .. reason) end
local letter = entryOf(deadLetters, ARGV[1])
if not letter then return 0 end
local id, name, groups = field(letter, 'job'), field(letter, 'group'), groupsOf(stream)
if not id or field(letter, 'error') == '${invalidPayload}' then
  return refuse('ERR', 'the dead letter has no valid payload: delete it, and add the job again')
end
local own
for _, group in ipairs(groups) do if group.name == name then own = group end end
if not own then return refuse('NOGROUP', 'the group of the dead letter no longer exists: start one of its workers') end
-- A group that was created after the job had left the stream may not have passed its ID, and must skip it.
local writes = { { 'XINSERT', stream, id, 'payload', field(letter, 'payload') } }
for _, group in ipairs(entryOf(stream, id) and {} or groups) do
  if group ~= own and isAfter(id, group.lastId) then
    if redis.call('XRANGE', stream, '(' .. group.lastId, id, 'COUNT', 1)[1] then
      return refuse('ERR', 'the group "' .. group.name .. '" would receive the job too: start its workers, or destroy it')
    end
    writes[#writes + 1] = { 'XGROUP', 'SETID', stream, group.name, id }
  end
end
if not isAfter(id, own.lastId) and #redis.call('XPENDING', stream, name, id, id, 1) == 0 then
  writes[#writes + 1] = { 'XCLAIM', stream, name, 'kvorum:returned', 0, id, 'RETRYCOUNT', 0, 'FORCE', 'JUSTID' }
end
writes[#writes + 1] = { 'XDEL', deadLetters, letter[1] }
for _, words in ipairs(writes) do assertAllowed(unpack(words)) end
for _, words in ipairs(writes) do redis.call(unpack(words)) end
return 1`;
