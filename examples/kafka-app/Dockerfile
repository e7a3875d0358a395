FROM python:3-slim
RUN pip install --no-cache-dir confluent-kafka==2.17.0
