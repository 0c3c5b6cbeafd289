import type { Change, Framework } from "./framework.ts"

const statements: Readonly<Record<Change, readonly string[]>> = {
  unique: ["add_index :users, :email, unique: true"],
  required: ["add_column :orders, :currency, :string", 'change_column_null :orders, :currency, false, "EUR"'],
  rename: ["rename_column :orders, :note, :comment"],
  update: ["Order.update_all(price: 0)"],
  cascade: ['User.where("id > 18").delete_all'],
  rewrite: ["change_column :orders, :price, :bigint"],
  good: [
    "add_column :orders, :cents, :integer",
    "change_column :orders, :note, :string, limit: 250",
    'Order.update_all("cents = price * 100")',
  ],
}

export const rails: Framework = {
  name: "Rails",
  needs: ["/usr/bin/rails", "/usr/bin/puma", "/usr/share/doc/ruby-sqlite3", "/usr/share/doc/ruby-pg"],
  start: "/usr/bin/puma --environment production --threads 0:32 --bind tcp://127.0.0.1:$PORT",
  migrate: "/usr/bin/rake db:migrate RAILS_ENV=production",
  migration: (change) => ({
    "db/migrate/2_change_shop.rb": `class ChangeShop < ActiveRecord::Migration[6.1]
  def up
    ${statements[change].join("\n    ")}
  end
end
`,
  }),
  additive: {
    "db/migrate/3_add_coupons.rb": `class AddCoupons < ActiveRecord::Migration[6.1]
  def change
    create_table :coupons
    add_reference :orders, :coupon, foreign_key: true
    add_column :orders, :items, :integer, null: false, default: 1
  end
end
`,
  },
  sources: {
    Rakefile: 'require_relative "config/application"\nRails.application.load_tasks\n',
    "config.ru": 'require_relative "config/environment"\nrun Rails.application\n',
    "config/environment.rb": 'require_relative "application"\nRails.application.initialize!\n',
    "config/application.rb": `require "rails"
require "active_record/railtie"
require "action_controller/railtie"

class Shop < Rails::Application
  config.load_defaults 6.1
  config.cache_classes = true
  config.eager_load = true
  # This version of the SQLite driver blocks all threads while it waits for a lock.
  config.allow_concurrency = false
  config.secret_key_base = "unused"
  config.logger = Logger.new($stdout)
  config.log_level = :warn
  config.active_record.dump_schema_after_migration = false
end
`,
    "config/database.yml": `production:
  url: <%= ENV.fetch("DATABASE_URL", "sqlite3:data/shop.db") %>
  timeout: 20000
  pool: 32
`,
    "config/routes.rb": `Rails.application.routes.draw do
  root "orders#index"
  post "notes", to: "orders#create"
  get "healthz", to: proc { [200, {}, []] }
end
`,
    "app/models/user.rb": "class User < ActiveRecord::Base\nend\n",
    "app/models/order.rb": "class Order < ActiveRecord::Base\nend\n",
    "app/controllers/orders_controller.rb": `class OrdersController < ActionController::API
  def index
    render json: Order.last(10).map(&:note)
  end

  def create
    Order.create!(user_id: 1, note: request.raw_post, price: 5)
    head :created
  end
end
`,
    "db/migrate/1_create_shop.rb": `class CreateShop < ActiveRecord::Migration[6.1]
  def change
    create_table :users do |t|
      t.string :email, null: false
    end
    create_table :orders do |t|
      t.references :user, null: false, foreign_key: { on_delete: :cascade }
      t.string :note, limit: 200, null: false
      t.integer :price, null: false
    end
  end
end
`,
  },
}
