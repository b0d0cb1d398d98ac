// The scripts with which `KvClient` begins the transaction that finishes a job. A full store admits that transaction
// because it recognizes their text, so they must stay as the released clients send them.

/**
 * Acknowledges the job ARGV[2] in the group ARGV[1], and sets KEYS[2] if it was still pending. IF can test that
 * key, but not a reply. If SET failed after the acknowledgment, the job would be finished without its writes.
 */
export const acknowledgeJobSource: string = `
if not redis.acl_check_cmd('SET', KEYS[2], '1') then
  return redis.error_reply('NOPERM finishing a job in a transaction needs the permission for SET')
end
if redis.call('XACKDEL', KEYS[1], ARGV[1], 'ACKED', 'IDS', 1, ARGV[2])[1] > 0 then redis.call('SET', KEYS[2], 1) end`;

/**
 * `acknowledgeJobSource` for a transaction with further scripts. Above maxmemory, those could fail with OOM after the
 * acknowledgment. The first line makes the server reject this script in that case, so that the job stays pending.
 */
export const acknowledgeJobIfWritableSource: string = `#!lua${acknowledgeJobSource}`;
