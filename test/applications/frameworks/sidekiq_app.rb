# A Sidekiq application. Usage: sidekiq_app.rb fill COUNT | work | count | clear
require "sidekiq"
require "sidekiq/api"

Redis.silence_deprecations = true

class Mail
  include Sidekiq::Worker

  def perform(id, attachment = "")
    Sidekiq.redis { |store| store.hset("done", id, attachment.size) }
  end
end

case ARGV.first
when "fill"
  Mail.perform_async(0, "x" * 7_000_000)
  Mail.perform_bulk((1...Integer(ARGV[1])).map { |id| [id] }, batch_size: 20_000)
when "work"
  exec "sidekiq", "--require", __FILE__, "--concurrency", "4"
when "count"
  puts Sidekiq::Queue.new.size
when "clear"
  queue = Sidekiq::Queue.new
  puts queue.size
  queue.clear
end
