# An application of Sidekiq with its tests, which start a worker. PLANTED names a regression.
require "securerandom"
require "sidekiq"
require "sidekiq/api"
require "timeout"

PLANTED = ENV["PLANTED"]
Redis.silence_deprecations = true if Redis.respond_to?(:silence_deprecations=)
Sidekiq.logger.level = Logger::ERROR
Sidekiq.configure_server do |config|
  (config.respond_to?(:[]=) ? config : config.options)[:poll_interval_average] = 0.2
end

def cache(&block)
  Sidekiq.redis(&block)
end

class Invoice
  include Sidekiq::Worker

  def perform(id, customer, items, _copy)
    keys = items.map { |item| "price:#{item}" }
    cache do |redis|
      prices = PLANTED == "loop" ? keys.map { |key| redis.get(key) } : redis.mget(*keys)
      count = ->(to) { items.each { |item| to.incr("sold:#{item}") } }
      PLANTED == "no_pipeline" ? count.call(redis) : redis.pipelined(&count)
      redis.set("invoice:#{id}", JSON.dump(total: prices.sum(&:to_i)), ex: 3600)
    end
    Mail.perform_async(id, customer)
  end
end

class Mail
  include Sidekiq::Worker
  sidekiq_options queue: "mail"

  def perform(id, customer)
    cache { |redis| redis.set("mailed:#{customer}", redis.get("invoice:#{id}"), ex: 600) }
  end
end

def test_orders(numbers)
  customers = numbers.map do |number|
    customer = "#{SecureRandom.alphanumeric(7).downcase}@example.com"
    items = Array.new(6) { |place| (number * 7 + place) % 50 }
    Invoice.perform_async(SecureRandom.uuid, customer, items, PLANTED == "large_job" ? "x" * 2000 : "")
    customer
  end
  customers.each { |customer| sleep 0.02 until cache { |redis| redis.get("mailed:#{customer}") } }
end

unless Sidekiq.server?
  worker = spawn("sidekiq", "-r", File.expand_path(__FILE__), *%w[-c 3 -q default -q mail -e production])
  begin
    Timeout.timeout(120) do
      50.times { |item| cache { |redis| redis.set("price:#{item}", 100 + item, ex: 3600) } }
      (0...40).each_slice(4) { |numbers| test_orders(numbers) }
      3.times { Mail.perform_in(86_400, SecureRandom.uuid, "later@example.com") }
      raise "the reminders are missing" unless Sidekiq::Stats.new.scheduled_size == 3
    end
  ensure
    Process.kill("TERM", worker)
    Process.wait(worker)
  end
end
