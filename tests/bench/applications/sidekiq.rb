# The application of sidekiq.py. `sidekiq -r` loads it to do the jobs; `ruby sidekiq.rb FROM TO` adds them.
require "sidekiq"

PRODUCERS = 5 # the threads of a web server
SCHEDULED_ONE_IN = 20

Redis.silence_deprecations = true if Redis.respond_to?(:silence_deprecations=)
Sidekiq.logger = Sidekiq::Logger.new($stderr, level: :error)
$stdout.sync = true

class Mail
  include Sidekiq::Worker

  def perform(number, _text)
    $stdout.write("#{number}\n")
  end
end

if Sidekiq.server?
  # Otherwise the benchmark would mostly wait: Sidekiq looks for due jobs every five seconds, and not at its start.
  require "sidekiq/scheduled"
  Sidekiq::Scheduled::Poller.prepend(Module.new { def initial_wait; end })
  Sidekiq.configure_server do |config|
    (config.respond_to?(:options) ? config.options : config)[:poll_interval_average] = 0.2
    config.on(:startup) { $stdout.write("ready\n") }
  end
else
  from, to = ARGV.map { |word| Integer(word) }
  threads = Array.new(PRODUCERS) do |first|
    Thread.new do
      (from + first).step(to - 1, PRODUCERS) do |number|
        arguments = [number, "user#{number}@example.com"]
        (number / PRODUCERS % SCHEDULED_ONE_IN).zero? ? Mail.perform_in(0.2, *arguments) : Mail.perform_async(*arguments)
      end
    end
  end
  threads.each(&:join)
end
