services:
  shop:
    image: python:3-slim
    command: python3 /app/shop.py
    environment:
      PAYMENTS: http://payments
    volumes:
      - ./app:/app:ro
    depends_on:
      - payments
    restart: always

  payments:
    image: python:3-slim
    command: python3 /app/payments.py
    volumes:
      - ./app:/app:ro
      - ledger:/data
    restart: always

volumes:
  ledger:

# Compose ignores this. It saves the option `--commands commands`.
x-whitewater:
  test:
    commands: commands
  commands:
    expected: ["curl: ("]
