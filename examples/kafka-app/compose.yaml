services:
  kafka:
    image: apache/kafka:4.4.0
    environment:
      KAFKA_NODE_ID: 1
      KAFKA_PROCESS_ROLES: broker,controller
      KAFKA_LISTENERS: PLAINTEXT://:9092,CONTROLLER://:9093
      KAFKA_ADVERTISED_LISTENERS: PLAINTEXT://kafka:9092
      KAFKA_CONTROLLER_LISTENER_NAMES: CONTROLLER
      KAFKA_CONTROLLER_QUORUM_VOTERS: 1@localhost:9093
      KAFKA_LOG_DIRS: /var/lib/kafka/data
      KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR: 1
      # These shorten the start of each test.
      KAFKA_OFFSETS_TOPIC_NUM_PARTITIONS: 1
      KAFKA_GROUP_INITIAL_REBALANCE_DELAY_MS: 0
    healthcheck:
      test: bash -c '</dev/tcp/localhost/9092'
      interval: 1s
      start_period: 2m

  shop:
    build: .
    image: kafka-app
    command: python3 /app/shop.py
    volumes:
      - ./app:/app:ro
    depends_on:
      kafka: {condition: service_healthy}
    restart: always

  warehouse:
    build: .
    image: kafka-app
    command: python3 /app/warehouse.py
    volumes:
      - ./app:/app:ro
      - shipments:/data
    depends_on:
      kafka: {condition: service_healthy}
    restart: always

volumes:
  shipments:

x-whitewater:
  test:
    commands: commands
  commands:
    expected: ["curl: ("]
