module adapter

go 1.27

require github.com/IBM/sarama v1.63.0
