import { acknowledgeJobIfWritableSource, acknowledgeJobSource } from "../../protocol/job-scripts.ts";
import { Script } from "../api/script.ts";
import { entryFunctions, permissionFunction } from "../jobs/queue-scripts.ts";

// The Lua scripts of stream consumers. The group's pending entries list is the only record of who holds an
// entry, and its delivery count is the number of the attempt. An entry that no worker holds belongs to one of
// three reserved consumers: `kvorum:returned` if it can be delivered now, `kvorum:delayed` if it waits for the
// time that the group's schedule, a sorted set, has for it, and `kvorum:refused` if it waits until the store
// accepts writes.

export const returnedConsumer = "kvorum:returned";

/** Creates the group ARGV[1] in a full store, which rejects XGROUP CREATE itself. */
export const createGroup: Script<unknown> = new Script(`#!lua flags=allow-oom
return redis.pcall('XGROUP', 'CREATE', KEYS[1], ARGV[1], '0', 'MKSTREAM')`);

/** The beginning of each script that `GroupMember.evaluate` executes. */
const member = `
local stream, group, me, takeOver = KEYS[1], ARGV[1], ARGV[2], tonumber(ARGV[3])
local returned, delayed = '${returnedConsumer}', 'kvorum:delayed'
local function pendingOf(owner, count) return redis.call('XPENDING', stream, group, '-', '+', count, owner) end
local function deliveriesOf(owner, id)
  local pending = redis.call('XPENDING', stream, group, id, id, 1, owner)[1]
  return pending and pending[4]
end
local function assign(owner, id, deliveries, idle)
  return redis.call('XCLAIM', stream, group, owner, 0, id, 'RETRYCOUNT', deliveries, 'IDLE', idle or 0)[1]
end
local function removeIfEmpty(owner)
  if #pendingOf(owner, 1) == 0 then redis.call('XGROUP', 'DELCONSUMER', stream, group, owner) end
end
local function argumentSet(first)
  local set = {}
  for i = first, #ARGV do set[ARGV[i]] = true end
  return set
end`;

/**
 * Returns the name of a command that the consumer needs and that its user may not execute, if any. The commands of a
 * worker are checked if its further keys are given.
 */
export const findDenied: Script<string | null> = new Script(`${member}
local needed = { { 'XPENDING', stream, group }, { 'XCLAIM', stream, group, me, 0, 0 }, { 'XGROUP', 'DELCONSUMER', stream, group, me } }
if #KEYS > 1 then
  needed = { { 'TIME' }, { 'XREADGROUP', 'GROUP', group, me, 'STREAMS', stream, '>' }, { 'XRANGE', stream, '-', '+' },
    { 'XINFO', 'CONSUMERS', stream, group }, { 'XACKDEL', stream, group, 'IDS', 1, 0 }, { 'XADD', KEYS[3], '*', '', '' },
    { 'ZADD', KEYS[2], 0, '' }, { 'ZREM', KEYS[2], '' }, { 'ZRANGE', KEYS[2], 0, 0 }, { 'ZRANGEBYSCORE', KEYS[2], 0, 0 },
    unpack(needed) }
end
for _, words in ipairs(needed) do
  if select(2, pcall(redis.acl_check_cmd, unpack(words))) == false then
    return (words[1] == 'XGROUP' or words[1] == 'XINFO') and words[1] .. ' ' .. words[2] or words[1]
  end
end`);

/**
 * Resets the idle time of the given entries, and returns those that the consumer no longer holds. It skips an
 * entry that was deleted from the stream, because XCLAIM would acknowledge it.
 */
export const renew: Script<string[]> = new Script(`${member}
local lost = {}
for i = 4, #ARGV do
  local id = ARGV[i]
  if not deliveriesOf(me, id) then lost[#lost + 1] = id
  elseif #redis.call('XRANGE', stream, id, id) > 0 then redis.call('XCLAIM', stream, group, me, 0, id, 'JUSTID') end
end
return lost`);

/**
 * Returns the consumer's entries to the group, except for the given ones and those that are overdue anyway.
 * Their delivery does not count. They keep their idle time, for consumers that only use XAUTOCLAIM. A consumer
 * without entries is removed.
 */
export const release: Script<unknown> = new Script(`${member}
local started = argumentSet(4)
local page = pendingOf(me, 100)
while #page > 0 do
  for _, pending in ipairs(page) do
    local id, idle, deliveries = pending[1], pending[3], pending[4]
    if not started[id] and idle < takeOver then assign(returned, id, math.max(deliveries - 1, 0), idle) end
  end
  page = redis.call('XPENDING', stream, group, '(' .. page[#page][1], '+', 100, me)
end
removeIfEmpty(me)`);

/** Claims up to ARGV[4] entries that other consumers have returned. */
export const claimReturned: Script = new Script(`${member}
local entries = {}
local found = pendingOf(returned, ARGV[4])
for _, pending in ipairs(found) do entries[#entries + 1] = assign(me, pending[1], pending[4] + 1) end
if #found > 0 then removeIfEmpty(returned) end
return entries`);

/** The beginning of the scripts for jobs, whose further keys are the schedule and the dead-letter stream. */
export const workerFunctions: string = `${member}${entryFunctions}${permissionFunction}
local schedule, deadLetters, refused = KEYS[2], KEYS[3], 'kvorum:refused'
local function postpone(id, attempts, due)
  assertAllowed('ZADD', schedule, due, id)
  if assign(delayed, id, attempts) then redis.call('ZADD', schedule, due, id) end
end
local function addDeadLetter(id, payload, attempts, ...)
  redis.call('XADD', deadLetters, '*', 'job', id, 'group', group,
    'payload', payload, 'attempts', attempts, 'error', ...)
end
local function deadLetter(id, attempts, ...)
  local entry = assign(me, id, attempts)
  if not entry then return end
  assertAllowed('XACKDEL', stream, group, 'ACKED', 'IDS', 1, id)
  addDeadLetter(id, field(entry, 'payload') or cjson.encode(entry[2]), attempts, ...)
  redis.call('XACKDEL', stream, group, 'ACKED', 'IDS', 1, id)
end`;

/**
 * Records a failed attempt, unless another worker has taken the job over. The arguments are the job's ID, the
 * attempt, the milliseconds until the next attempt or -1 for none, and the result of `describeFailure`.
 */
export const failJob: Script<unknown> = new Script(`${workerFunctions}
local id, attempt, backoff = ARGV[4], tonumber(ARGV[5]), tonumber(ARGV[6])
if deliveriesOf(me, id) ~= attempt then return end
if backoff < 0 then deadLetter(id, attempt, unpack(ARGV, 7)) else postpone(id, attempt, now + backoff) end`);

/** Makes the job ARGV[4] wait until the store accepts writes, and does not count its attempt, ARGV[5]. */
export const suspendJob: Script<unknown> = new Script(`${workerFunctions}
local id, attempt = ARGV[4], tonumber(ARGV[5])
if deliveriesOf(me, id) == attempt then assign(refused, id, attempt - 1) end`);

/** Returns to the group up to ARGV[4] jobs that `suspendJob` has suspended at least ARGV[5] milliseconds ago, and counts them. */
export const resumeJobs: Script<number> = new Script(`${workerFunctions}
local due = redis.call('XPENDING', stream, group, 'IDLE', ARGV[5], '-', '+', ARGV[4], refused)
for _, pending in ipairs(due) do assign(returned, pending[1], pending[4]) end
removeIfEmpty(refused)
return #due`);

/**
 * Adds a dead letter for a job whose finishing transaction was executed with an error, unless the job is still
 * pending. The arguments are the job's ID, its payload, the attempt and the result of `describeFailure`.
 */
export const reportFailedWrite: Script<unknown> = new Script(`#!lua flags=allow-oom${workerFunctions}
local id = ARGV[4]
if #redis.call('XPENDING', stream, group, id, id, 1) == 0 then addDeadLetter(id, ARGV[5], ARGV[6], unpack(ARGV, 7)) end`);

export const acknowledgeJob: Script<unknown> = new Script(acknowledgeJobSource);
export const acknowledgeJobIfWritable: Script<unknown> = new Script(acknowledgeJobIfWritableSource);
